"""Files that jobs once misread, each with its right result or the pattern of its refusal."""
import gzip
import io
import re
import shlex
import struct
import tarfile
import zlib

from file_jobs import expect, finish, run


def tar():
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        archive.addfile(tarfile.TarInfo("pear"))
    return content.getvalue()


def bgzf(data):
    packed = zlib.compress(data)[2:-4]
    head = b"\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0" + struct.pack("<H", len(packed) + 25)
    return head + packed + struct.pack("<II", zlib.crc32(data), len(data))


CSV = "--records csv "
TABLE = "--records csv --header "
LONG = "A" * 70000
SALES = 'town,"kind, of",price\nOslo,a,0.1\nBonn,b,\nOslo,a,0.2\nOslo,"b,c",9007199254740993\n'
READS = "".join(f"@r{i}\nACGT\n+\nIIII\n" for i in range(3))
TRIANGLE = "%%MatrixMarket matrix coordinate pattern symmetric\r\n2 2 2\n1 1\n2 1\n"
no = re.compile

# Arguments, the files a and b, and the result.
CASES = [
    ("top a b -p field=score -p n=1 " + TABLE, "name,age,score\nann,30,5\n", "name,score,age\ndan,1,50\n",
     "name,age,score\nann,30,5\n"),
    ("top a -p n=1", "a\t1700000000000000001\nb\t1700000000000000003\n", "", "b\t1700000000000000003\n"),
    ("top a -p n=1 " + TABLE, "Ort;Betrag\nBonn;12,1\nJena;3,9\n", "", "Ort;Betrag\nBonn;12,1\n"),
    ("top a -p n=1 " + CSV, "Bonn;12,1\nJena;3,9\n", "", no("',' or by ';'.*--separator")),
    ("top a -p n=1 --decimal . " + CSV, 'a,"1,250.50"\nb,999\n', "", 'a,"1,250.50"\n'),
    ("top a -p n=1 --decimal , --separator ;", "a;1.250\nb;999,5\n", "", "a;1.250\n"),
    ("top a --separator ;", "a;1.250\nb;999,5\n", "", no("line 1: .*--decimal")),
    ("top a -p field=cost " + TABLE, SALES, "", no("no column 'cost'.*town")),
    ("top a -p field=cost", "a\t1\n", "", no("no column 'cost'")),
    ("top a", "a,1\n", "", no("no field 2.*--records csv")),
    ("top a --header --format json", "k\tv\na\t1\n", "", '["k","v"]\n["a","1"]\n'),
    ("top a -p n=1", f"k\t1\t{LONG * 20}\n", "", f"k\t1\t{LONG * 20}\n"),
    ("join left=a right=b -p left-field=2", "o1\tOslo\r\n", "Oslo\tNorway\r\n", "Oslo\to1\tNorway\n"),
    ("join left=a right=b " + TABLE, "id,a,b\n1,x\n", "id;c\n1;C,D\n", 'id,a,b,c\n1,x,,"C,D"\n'),
    ("join left=a right=b -p left-field=k " + TABLE, '\ufeff"a, b",k\nq,1\n', "k,v\n1,x\n", 'k,"a, b",v\n1,q,x\n'),
    ("join left=a right=b " + TABLE, 'k,"net\r\nsum"\r\n1,5\r\n', "k,v\n1,x\n", 'k,"net\r\nsum",v\n1,5,x\n'),
    ("join left=a right=b -p left-outer " + TABLE, "k,v\n1,x\n", "", "k,v\n1,x\n"),
    ("distinct a -p field=1 -p lines " + CSV, '1,a|"b,5\n2,ok,7\n3,x",9\n', "", "1\n2\n3\n"),
    ("distinct a -p field=1 -p lines --split-size 5 " + CSV, '1,a;"b\n2,c\n3,d" e\n4,f\n', "", "1\n2\n3\n4\n"),
    ("distinct a -p field=1 " + CSV, '1,"open,5\n2,ok,7\n3,"y",9\n', "", no("line 1: .*closing quote")),
    ("distinct a --record-max 2M " + CSV, 'a,"b\n' + "abc,def\n" * 400000, "", no("line 1: a quote")),
    ("distinct a -p lines " + CSV, '"Oslo",1\r\nOslo,1\r\nOslo,1', "", "Oslo,1\n"),
    ("distinct a -p lines -p field=t " + TABLE, 'n,t\n1,"a, b"\n2,"c\nd"\n', "", 't\n"a, b"\n"c\nd"\n'),
    ("distinct a -p lines", f"\ufeff{LONG}b\n{LONG}a\r\n{LONG}b\n", "", f"{LONG}a\n{LONG}b\n"),
    ("sort a", "\ufeffb\r\n\na\r\n", "", "\na\r\n\ufeffb\r\n"),
    ("sort a -p key=n", "\ufeff10\n9\n", "", "9\n10\n"),
    ("sort a -p unique " + CSV, '"Oslo",1\r\nOslo,1\r\nOslo,1', "", '"Oslo",1\n'),
    ("sort a -p key=n", "2\n1.25\n1.5\n100.5\n200\n", "", "1.25\n1.5\n2\n100.5\n200\n"),
    ("sort a -p key=2,2n", "a\t10\nb\t9\n", "", "b\t9\na\t10\n"),
    ("sort a -p key=g", "1e+22\n7\n-inf\n1e-08\nx\n+0.5\n-1e2000\n-3e1500\n", "",
     "x\n-inf\n-1e2000\n-3e1500\n1e-08\n+0.5\n7\n1e+22\n"),
    ("sort a -p key=nr", "1.0000000000000001\n-0.05\n1\n1.00000000000000002\n-0.5\n", "",
     "1.0000000000000001\n1.00000000000000002\n1\n-0.05\n-0.5\n"),
    ("sort a -p key=v:nr,k " + TABLE, "k,v\nb,1e1\nc,9\na,10\n", "", "k,v\na,10\nb,1e1\nc,9\n"),
    ("sort a --records begin:> -p key=1", f">z\n{LONG}\n>y\nAC\n", "", f">y\nAC\n>z\n{LONG}\n"),
    ("sort a", f"{LONG}b\nB\n{LONG}\n{LONG}a\nA\n", "", f"A\n{LONG}\n{LONG}a\n{LONG}b\nB\n"),
    (r"sort a --records 'end:\0'", "b\nx\0a\0", "", "a\0b\nx\0"),
    ("sort a --records lines:4", READS + "\n", "", READS),
    ("sort a --format spreadsheet", "=1+1\t-5\t@x\t-a\n", "", "\"'=1+1\",-5,\"'@x\",\"'-a\"\n"),
    ("sort a --format csv", "=1+1\t-5\n", "", "=1+1,-5\n"),
    ("grep a -p pattern=c " + TABLE, 'n,t\n1,a\n2,"c\nd"\n', "", 'n,t\n2,"c\nd"\n'),
    ("grep a -p pattern=a --header", "log\na\tb\n", "", "log\na\tb\n"),
    ("grep a -p pattern=a", "\ufeffa\r\nb\r\n", "", "\ufeffa\r\n"),
    (r"sample a -p fraction=1 --header --records 'end://\n'", "h\n//\nID a\n//\n", "", "h\n//\nID a\n//\n"),
    ("sample a -p fraction=1 --records lines:4", READS, "", READS),
    ("group a -p by=town -p sum=price -p min=price -p max=3 " + TABLE, SALES, "",
     "town,count,sum_price,min_price,max_price\nBonn,1,,,\nOslo,3,9007199254740993.3,0.1,9007199254740993\n"),
    ("group a -p 'by=\"kind, of\",town' " + TABLE, SALES, "",
     '"kind, of",town,count\n"b,c",Oslo,1\na,Oslo,2\nb,Bonn,1\n'),
    ("group a -p sum=2 -p mean=2", "a\t0.1\nb\t0.2\nc\t\nd\t-1.8\n", "", "4\t-1.5\t-0.5\n"),
    ("group a -p by=1", "#fun\nx\n#fun\n", "", "#fun\t2\nx\t1\n"),
    ("group a -p by=1", "\ufeffa\n\ufeffa\n\ufeffa\n", "", "a\t3\n"),
    ("group a -p sum=v " + TABLE, "k;v\na;980\nb;1.250\n", "", no("line 3: .*thousands.*--decimal")),
    ("group a -p sum=v --decimal . " + TABLE, "k;v\na;980\nb;1.250\n", "", "count;sum_v\n2;981.25\n"),
    ("group a -p sum=v " + TABLE, "k;v\na;0.5\nb;1.250\n", "", "count;sum_v\n2;1.75\n"),
    ("group a -p sum=v " + TABLE, "k;v\na;-0,5\nb;1,250\nc;7\n", "", "count;sum_v\n3;7.75\n"),
    ("group a -p sum=v " + TABLE, "k;v\na;0,5\nb;1,2,5\n", "", no("line 3: no number")),
    ("mean a", '"a";"1"\na;2\n"b" c;3\n', "", '"b" c\t3.00\t1\na\t1.50\t2\n'),
    ("top a -p n=1", 'a\t"9"\nb\t"10"\n', "", 'b\t"10"\n'),
    ("components a", "#DIV/0!\t2\n", "", no("line 1: no number")),
    ("mean a", "a;0.001\na;0.003\n", "", "a\t0.002\t2\n"),
    ("--reduce sum a --split-size 1M", "a\t1\nb\t2\nc\tx\n", "", no("line 3: no number")),
    ("--reduce mean a", "a\t1\r\na\t2\r\n", "", "a\t1.5\n"),
    ("--reduce cat -p sort-values a", "a\t2\na b\t0\na\t1\n", "", "a\t1\na\t2\na b\t0\n"),
    ("--reduce 'exit 3' -p sort-values a", "a\t2\n", "", no("status 3")),
    ("--map 'echo $mapreduce_task_partition $mapred_task_is_map' a --split-size 1M", "x\n", "", "0 true\n"),
    ("--map cat --header a --split-size 1M", "\ufeffk\n1\n", "", "k\n1\n"),
    ("kmeans a -p k=1", "1\t\t5\n3\t1\t7\n", "", no("line 1: .*-p columns")),
    ("kmeans a -p k=1", "1\t2\t5\n", "", no("-p columns")),
    ("kmeans a -p k=1 -p fields=x,y --header", "id\tx\ty\n7\t1\t2\n8\t3\t4\n", "", "0\t2\t3\n"),
    ("components a", "-1\t2\n-2\t3\n", "", "-2\t-2\n-1\t-1\n2\t-1\n3\t-2\n"),
    ("components a", "18446744073709551615\t2\n", "", "2\t2\n18446744073709551615\t2\n"),
    ("components a", "18446744073709551616\t2\n", "", no("line 1: no whole number")),
    ("components a", "%%MatrixMarket matrix\n% c\n9 9 1\n1 2 0.5\n", "", "1\t1\n2\t1\n"),
    ("pagerank a -p rounds=1", "# From\tTo\na\tb\t0.5\nb\tb\t2\n", "", "a\t0.150000000\nb\t1.850000000\n"),
    ("pagerank_blocked a -p rounds=1", "0\t1\n1\t1\n", "", "0\t0.150000000\n1\t1.850000000\n"),
    ("pagerank a -p rounds=1", TRIANGLE, "", "1\t1.425000000\n2\t0.575000000\n"),
    ("pagerank_blocked a -p rounds=1", TRIANGLE.replace("1 1\n2 1", "0 0\n1 0"), "",
     "0\t1.425000000\n1\t0.575000000\n"),
    ("sessions users=a events=b", f"1\t{'é' * 200}\n", "1\t5\n", no(f"1\t{'é' * 200}\t5\t0\t1\n")),
    ("wordcount a -p lower", "Über—über «Straße»\nПривет हिन्दी\n", "", "straße\t1\nüber\t2\nпривет\t1\nहिन्दी\t1\n"),
    ("wordcount a -p ascii", "Über\n", "", "ber\t1\n"),
    ("wordcount a", "the fox 𝐀\r\n".encode("utf-16"), "", "fox\t1\nthe\t1\n𝐀\t1\n"),
    ("wordcount a", gzip.compress(tar()), "", no("is a tar archive")),
    ("wordcount a", bgzf(b"pear\n"), "", no("is truncated")),
    ("wordcount a", bgzf(b"pear\n") + bgzf(b""), "", "pear\t1\n"),
    ("wordcount @a", "b\r\n".encode("utf-16"), "pear\n", "pear\t1\n"),
    ("wordcount a --separator ,", "", "", no("reads no fields")),
    ("matmul a=a b=a -p rows=1", b"\x93NUMPY\1\0", "", no("NumPy")),
]

for arguments, a, b, right in CASES:
    status, output, said = run([*shlex.split(arguments), "--partitions", "1"], {"a": a, "b": b})
    if isinstance(right, str):
        expect(arguments, status == 0 and output == right, (output[:200], right[:200], said))
    else:
        expect(arguments, right.search(said if status else output), (status, output, said))

for how in ("n=5", "fraction=0.1"):
    files = {"a": "".join(f"{i}\n" for i in range(99)), "b": "".join(f"{i} mate\n" for i in range(99))}
    one, other = (run(["sample", "-p", how, "--split-size", "50", name], files)[1] for name in files)
    expect("paired samples", 2 < len(one.split()) < 30 and one == other.replace(" mate", ""), (one, other))
finish()
