# The code on a page of the documents: a block behind a line "<!-- file: NAME -->" is that file, those behind
# "<!-- run -->" become step-01, step-02 …. "<!-- run with 10K for 10M -->" replaces what is too large or belongs
# to another machine. With "<!-- run if TOOL -->", a step without its tool exits with 77. Sourced, not run.
#
# A block behind "<!-- output -->" is what the step before it must print (shown_output.py), unless $unchecked_steps is set.
#
# A PAGE is a file, FILE#ANCHOR for one section of it, or FILE#-ANCHOR for all that precedes that section.

page_text() {
    awk -v wanted="$(echo "$1" | sed -n 's/.*\.md#//p')" '
    BEGIN { is_end = sub(/^-/, "", wanted); found = wanted == ""; inside = found || is_end }
    /^```/ { fenced = !fenced }
    !fenced && /^#+ / {
        anchor = tolower(substr($0, length($1) + 2))
        gsub(/[^a-z0-9 _-]/, "", anchor); gsub(/ /, "-", anchor)
        if (length($1) <= level) exit
        if (anchor == wanted) { found = 1; inside = !is_end; level = length($1) }
    }
    inside
    END { if (!found) { print FILENAME " has no section " wanted > "/dev/stderr"; exit 1 } }' "${1%.md*}.md"
}

page_name() { basename "${1%#-*}" .md | sed 's/.*#//'; }

# steps DIRECTORY PAGE
steps() {
    page_text "$2" >/dev/null || return
    page_text "$2" | awk -v dir="$1" '
    /^<!-- output.* -->$/ { out = sprintf("%s/.shown-%02d", dir, steps); print > out; next }
    /^<!-- file: .* -->$/ { out = dir "/" $3; next }
    /^<!-- run (if [a-z+]+ |with [^ ]+ for [^ ]+ )?-->$/ {
        if ($3 == "with") { new = $4; old = $6 }
        out = sprintf("%s/step-%02d", dir, ++steps)
        if ($3 == "if") print "command -v " $4 " >/dev/null || exit 77" > out
        next
    }
    out && /^```/ { if (inside) { close(out); out = old = ""; inside = 0 } else inside = 1; next }
    inside && old != "" { gsub(old, new) }
    inside { print > out }' || return
    for shown in "$1"/.shown-*; do
        [ -e "$shown" ] || continue
        [ -n "${unchecked_steps:-}" ] || check_step "$1/step-${shown##*-}" "$shown"
        rm "$shown"
    done
}

# check_step STEP SHOWN: makes the step compare its output. In the background, a subshell still stops at an error.
check_step() {
    sed -i '1{/^command -v .* exit 77$/n; s/^/( /}' "$1"
    cat >>"$1" <<END
) >.printed $(sed -n '1s/.* messages.*/2>\&1/p' "$2") &
wait \$! || { status=\$?; cat .printed >&2; exit \$status; }
python3 '${srcdir:?}/tests/support/shown_output.py' .printed <<'SHOWN'
$(cat "$2")
SHOWN
END
}
