#!/bin/sh
# Checks the manual as a whole. Every relative link and anchor resolves. Every page is installed, reachable from the
# README and short, and a test runs its commands. Every page that a source file names exists.
set -u
cd "${srcdir:-.}" || exit 1
lines_max=600
pages=$(ls README.md NEWS.md CONTRIBUTING.md && find docs -name '*.md' | sort)

check_links() {
    # shellcheck disable=SC2086
    awk -v lines_max="$lines_max" '
    # The path of `link`, which stands on `page`, from the top of the tree.
    function resolve(page, link) {
        if (link == "") return page
        sub(/[^\/]*$/, "", page)
        while (sub(/^\.\.\//, "", link)) if (!sub(/[^\/]*\/$/, "", page)) return "../" link
        return page link
    }
    function visit(page,    i) {
        if (reached[page]++) return
        for (i = 1; i <= links; i++) if (from[i] == page) visit(to[i])
    }
    FNR == 1 { is_page[FILENAME]; fenced = 0 }
    FNR == 3 { is_generated = /^<!-- written by/ }
    FNR == lines_max + 1 && !is_generated { print FILENAME ": longer than " lines_max " lines" }
    /^```/ { fenced = !fenced }
    fenced { next }
    /^#+ / { # GitHub makes an anchor of each heading in this way
        anchor = tolower($0)
        sub(/^#+ /, "", anchor); gsub(/[^a-z0-9 _-]/, "", anchor); gsub(/ /, "-", anchor)
        if ((FILENAME, anchor) in has_anchor && FILENAME != "NEWS.md" && !is_generated) print FILENAME ":" FNR ": the heading stands twice"
        has_anchor[FILENAME, anchor]
    }
    {
        rest = $0
        gsub(/`[^`]*`/, "", rest)
        while (match(rest, /\]\([^)]*\)/)) {
            link = substr(rest, RSTART + 2, RLENGTH - 3)
            rest = substr(rest, RSTART + RLENGTH)
            if (link ~ /^[a-z]+:/) continue
            split(link, part, "#")
            from[++links] = FILENAME; to[links] = resolve(FILENAME, part[1]); fragment[links] = part[2]
            where[links] = FILENAME ":" FNR ": " link
        }
    }
    END {
        for (i = 1; i <= links; i++)
            if (!(to[i] in is_page) && system("test -e \"" to[i] "\"")) print where[i] ": no such file"
            else if (fragment[i] != "" && !((to[i], fragment[i]) in has_anchor)) print where[i] ": no such heading"
        visit("README.md")
        for (page in is_page) if (!reached[page]) print page ": no links lead to it from README.md"
    }' $pages
}

check_installed() {
    for page in $pages; do
        grep '^[a-z_]*dist_doc_DATA ' docs/Makefile.inc | tr ' ' '\n' | grep -qxF "$page" ||
            echo "$page: docs/Makefile.inc does not install it"
    done
}

# tests/cluster/pages.sh runs all of docs/examples. Any other page must be named, outside a comment, by a test.
check_run() {
    for page in $pages; do
        case $page in docs/examples/*) continue ;; esac
        grep -q '^<!-- run' "$page" || continue
        grep -q "^ *[^# ].*${page##*/}" tests/*/*.sh tests/*/*/*.sh || echo "$page: no test runs its commands"
    done
}

check_mentions() {
    # Each folder of sources has a Makefile.inc; a build directory has none. differences.txt names the pages of releases.
    for list in */Makefile.inc scripts/test; do
        grep -rInoE --exclude=differences.txt 'docs/[a-z_/-]+\.md' "${list%/*}"
    done | while IFS=: read -r file line page; do
        [ -e "$page" ] || echo "$file:$line: $page: no such page"
    done
}

problems=$({ check_links; check_installed; check_run; check_mentions; } 2>&1)
[ -z "$problems" ] || { echo "$problems"; exit 1; }
echo "links: $(echo "$pages" | wc -l) pages, no problems"
