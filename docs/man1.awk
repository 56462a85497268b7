# Makes the manual page of a command from what the program prints:
#   awk -v program=./trireme -v command=run -v date=2026-12-21 -f man1.awk      (command=: the page of trireme itself)

function escape(text) {
    gsub(/\\/, "\\e", text)
    gsub(/-/, "\\-", text)
    return text
}

# Words of an option or a name: what is typed is bold, what is replaced italic.
function mark(text, out, bold) {
    for (; match(text, /[A-Z_][A-Z_]*|[^A-Z_ ,|=\[\]][^A-Z_ ,|=\[\]]*/); text = substr(text, RSTART + RLENGTH)) {
        bold = substr(text, RSTART, 1) !~ /[A-Z]/ || section == "ENVIRONMENT"
        out = out escape(substr(text, 1, RSTART - 1)) (bold ? "\\fB" : "\\fI") escape(substr(text, RSTART, RLENGTH)) "\\fR"
    }
    return out escape(text)
}

# Text: options and what is in `quotes` are bold.
function set(text, count, words, pieces, i, k, out) {
    count = split(text, pieces, "`")
    for (i = 1; i <= count; i++) {
        if (i % 2 == 0) {
            out = out "\\fB" escape(pieces[i]) "\\fR"
            continue
        }
        pieces[i] = escape(pieces[i])
        while (match(pieces[i], /(^| )\\-(\\-)?[a-z][a-z]*(\\-[a-z]+)*/)) {
            k = RSTART + (substr(pieces[i], RSTART, 1) == " ")
            out = out substr(pieces[i], 1, k - 1) "\\fB" substr(pieces[i], k, RSTART + RLENGTH - k) "\\fR"
            pieces[i] = substr(pieces[i], RSTART + RLENGTH)
        }
        out = out pieces[i]
    }
    return out
}

function flush_text() {
    if (text != "")
        print (text ~ /^[.']/ ? "\\&" : "") set(text)
    text = ""
}

function line_of(line) {
    if (line ~ /^Usage: / || (in_usage && line ~ /^ /)) {
        sub(/^Usage: |^ */, "", line)
        print in_usage ? ".br" : ".SH SYNOPSIS"
        print mark(line)
        in_usage = 1
    } else if (line == "") {
        flush_text()
        if (in_usage)
            print ".SH DESCRIPTION"
        begins = !in_usage
        in_usage = 0
    } else if (line ~ /^[A-Z][^.]*:$/) {
        flush_text()
        section = toupper(substr(line, 1, length(line) - 1))
        print ".SH " section
        headed = 1
        begins = 0
    } else if (line ~ /^    [^ ]/) {
        flush_text()
        print (headed ? "" : ".PP\n") ".RS 4\n.nf\n" escape(substr(line, 5)) "\n.fi\n.RE"
        headed = 0
    } else if (line ~ /^  [^ ]/) {
        flush_text()
        line = substr(line, 3)
        name = line
        sub(/  .*| [A-Z][a-z].*/, "", name)
        print ".TP\n" mark(name)
        text = substr(line, length(name) + 1)
        sub(/^ */, "", text)
    } else {
        if (begins && line !~ /^ /)
            print ".PP"
        begins = 0
        sub(/^ */, "", line)
        text = text (text == "" ? "" : " ") line
    }
}

BEGIN {
    while (((program " help") | getline line) > 0) {
        if (line !~ /^  [a-z]/)
            continue
        name = line
        sub(/^ */, "", name)
        sub(/ .*/, "", name)
        names[++count] = name
        summary[name] = line
        sub(/^ *[a-z]* */, "", summary[name])
    }
    summary[""] = "batch map and reduce on clusters"
    (program " version") | getline version
    sub(/ \(.*/, "", version)
    title = command == "" ? "trireme" : "trireme-" command
    printf ".\\\" Made by docs/man1.awk from what the program prints.\n"
    printf ".TH %s 1 %s \"%s\"\n.SH NAME\n%s \\- %s\n", toupper(title), date, version, title, summary[command]
    help = program (command == "" ? " help" : " " command " --help")
    close(program " help")
    while ((help | getline line) > 0)
        line_of(line)
    flush_text()
    print ".SH SEE ALSO"
    if (command != "")
        print "\\fBtrireme\\fR(1),"
    for (i = 1; i <= count; i++)
        if (names[i] != command)
            print "\\fBtrireme\\-" names[i] "\\fR(1),"
    print "\\fBtrireme.h\\fR(3)"
}
