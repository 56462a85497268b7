# Makes the manual page of trireme.h from the header: awk -v date=2026-12-21 -f man3.awk trireme.h
# Comments become text, and stand behind the declarations that they explain.

function escape(line) {
    gsub(/\\/, "\\e", line)
    gsub(/-/, "\\-", line)
    gsub(/…/, "...", line)
    gsub(/→/, "->", line)
    return (line ~ /^[.']/ ? "\\\\&" : "") line
}

# What is in `quotes` is bold.
function mark(line, count, pieces, i, out) {
    count = split(line, pieces, "`")
    for (i = 1; i <= count; i++)
        out = out (i % 2 ? pieces[i] : "\\fB" pieces[i] "\\fR")
    return out
}

function put_text(count, lines, i, line, was) {
    count = split(text, lines, "\n")
    for (i = 1; i <= count; i++) {
        line = lines[i]
        if (line ~ /^    /) {
            print (was == "code" ? "" : (begins ? "" : ".PP\n") ".RS 4\n.nf\n") escape(substr(line, 5))
            begins = 0
            was = "code"
            continue
        }
        if (was == "code")
            print ".fi\n.RE"
        if (line == "") {
            was = "gap"
            continue
        }
        if (line ~ /^ - /)
            print ".IP \\(bu 3"
        else if (was != "text" && !begins)
            print ".PP"
        begins = 0
        sub(/^ *(- )?/, "", line)
        print mark(escape(line))
        was = "text"
    }
    if (was == "code")
        print ".fi\n.RE"
    text = ""
}

function put_code() {
    if (code != "") {
        printf "%s.nf\n%s.fi\n", begins ? "" : ".PP\n", code
        begins = 0
    }
    code = ""
}

BEGIN {
    print ".\\\" Made by docs/man3.awk from trireme.h."
    print ".TH TRIREME.H 3 " date " trireme"
    print ".SH NAME\ntrireme.h \\- batch jobs for clusters, in C\n.SH SYNOPSIS\n.B #include <trireme.h>\n.SH DESCRIPTION"
    begins = 1
}

/^\/\* ---- Behind the macros/ { exit }
NR == 1 { in_comment = 1; next } # the name
/^#ifdef __cplusplus/, /^#endif/ { next }
/^#(ifndef|define) TRIREME_H|^#include|^#define TRM_(API|PRINTF)/ { next }

/^\/\* ---- / { # a section, perhaps with a text of its own
    put_code()
    put_text()
    title = $0
    gsub(/^\/\* -* *| *-*( \*\/)?$/, "", title)
    print ".SH " toupper(title)
    begins = 1
    in_comment = !/\*\/$/
    next
}

/^\/\*/ {
    put_code()
    if (text != "")
        put_text()
    in_comment = 1
    sub(/^\/\*/, " *")
}

in_comment {
    in_comment = !/\*\/ *$/
    sub(/ *\*\/ *$/, "")
    sub(/^ \* ?/, "")
    text = text (text == "" ? "" : "\n") $0
    next
}

/^$/ {
    put_code()
    if (text != "")
        put_text()
    next
}

{
    sub(/^TRM_API /, "")
    sub(/ *\\$/, "")
    code = code escape($0) "\n"
}

END {
    put_code()
    if (text != "")
        put_text()
    print ".SH SEE ALSO\n\\fBtrireme\\fR(1), \\fBtrireme\\-test\\fR(1), \\fBtrireme\\-new\\fR(1)"
}
