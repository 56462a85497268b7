# The code on a page of the documents: a block behind a line "<!-- file: NAME -->" is that file, those behind
# "<!-- run -->" become step-01, step-02 …. "<!-- run with 10K for 10M -->" replaces what is too large or belongs
# to another machine. With "<!-- run if TOOL -->", a step without its tool exits with 77. Sourced, not run.
#
# steps DIRECTORY PAGE
steps() {
    awk -v dir="$1" '
    /^<!-- file: .* -->$/ { out = dir "/" $3; next }
    /^<!-- run (if [a-z+]+ |with [^ ]+ for [^ ]+ )?-->$/ {
        if ($3 == "with") { new = $4; old = $6 }
        out = sprintf("%s/step-%02d", dir, ++steps)
        if ($3 == "if") print "command -v " $4 " >/dev/null || exit 77" > out
        next
    }
    out && /^```/ { if (inside) { close(out); out = old = ""; inside = 0 } else inside = 1; next }
    inside && old != "" { gsub(old, new) }
    inside { print > out }' "$2"
}
