#!/bin/sh
# Checks the manual as a whole. Every relative link and anchor resolves. Every page is installed, reachable from the
# README and short, and a test runs its commands. Every page that a source file names exists, and so does every
# trm_ name on a page. The notes beside the code count as pages.
set -u
cd "${srcdir:-.}" || exit 1
lines_max=600
folders=$(for list in */Makefile.inc scripts/test; do echo "${list%/*}"; done) # a build directory has no such list
# shellcheck disable=SC2086
pages=$(ls README.md NEWS.md CONTRIBUTING.md && find $folders -name '*.md' | sort)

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
    FNR == 3 { is_generated = /^<!-- written by/ || FILENAME ~ /RESULTS/ }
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
        grep -h '^[a-z_]*dist_doc_DATA ' docs/Makefile.inc examples/Makefile.inc | tr ' ' '\n' | grep -qxF "$page" ||
            echo "$page: docs/Makefile.inc does not install it"
    done
}

# A page with commands must be named, outside a comment, by a test.
check_run() {
    for page in $pages; do
        grep -q '^<!-- run' "$page" || continue
        case $page in */README.md) name=$page ;; *) name=${page##*/} ;; esac
        grep -q "^ *[^# ].*$name" tests/*/*.sh tests/*/*/*.sh || echo "$page: no test runs its commands"
    done
}

check_mentions() {
    named="docs/[a-z_/-]+\.md|($(echo "$folders" | paste -sd '|'))/[a-z_/]*README\.md"
    # broken_examples.txt names the pages of the last release.
    # shellcheck disable=SC2086
    grep -rInoE --exclude=broken_examples.txt --exclude='*.md' "$named" $folders | while IFS=: read -r file line page; do
        [ -e "$page" ] || echo "$file:$line: $page: no such page"
    done
}

# A name that ends in an underscore, as in trm_field_*, is the beginning of one. NEWS may name what is gone.
check_names() {
    name='\<(trm|TRM)_[A-Za-z0-9_]+'
    # shellcheck disable=SC2046,SC2086
    { grep -rIhoE --exclude='*.md' --exclude=links.sh "$name" $folders configure.ac | sort -u && grep -HnoE "$name" $pages; } | awk -F : '
    function begins_one(prefix,    one) { for (one in known) if (index(one, prefix) == 1) return 1 }
    NF == 1 { known[$1] }
    NF == 3 && $1 != "NEWS.md" && !($3 in known) && !($3 ~ /_(NAME.*)?$/ && begins_one(substr($3, 1, match($3, /_(NAME.*)?$/)))) {
        print $1 ":" $2 ": " $3 ": no source has this name"
    }'
}

problems=$({ check_links; check_installed; check_run; check_mentions; check_names; } 2>&1)
[ -z "$problems" ] || { echo "$problems"; exit 1; }
echo "links: $(echo "$pages" | wc -l) pages, no problems"
