"""For tests/cluster/recipes.sh, in the directory of the page: `make` writes the inputs, `step-NN` looks at what the
recipe of this number has written."""
import collections, csv, glob, gzip, json, math, os, random, statistics, struct, sys

random.seed(7)


def write(path, text):
    os.makedirs(os.path.dirname(path) or '.', exist_ok=True)
    with (gzip.open if path.endswith('.gz') else open)(path, 'wt') as file:
        file.write(text)


def read(pattern):
    files = sorted(glob.glob(pattern, recursive=True))
    assert files, f'{pattern}: nothing is there'
    return ''.join((gzip.open if path.endswith('.gz') else open)(path, 'rt', newline='').read() for path in files)


def lines(output):
    return read(output + '/part-*').splitlines()


def rows(path):
    return [line.split('\t') for line in read(path).splitlines()]


def make():
    genome = ''.join(random.choices('ACGT', k=3000))
    for file in range(3):
        reads = ''
        for i in range(200):
            at = random.randrange(2900)
            reads += f'@r{i}\n{genome[at:at + 100]}\n+\n{"CCCCCGGGGG" * 10}\n'  # qualities that look like bases
        write(f'reads/{file}.fastq' + '.gz' * (file > 0), reads)
    write('frames.bin', 'a' * 64 + 'b' * 64)
    write('gains.txt', ''.join(f'{i}\n' for i in range(64)))
    os.mkdir('fields')
    header = b"{'descr': '<f8', 'fortran_order': False, 'shape': (2, 2), }".ljust(117) + b'\n'
    for file in range(3):
        with open(f'fields/{file}.npy', 'wb') as array:
            array.write(b'\x93NUMPY\1\0' + struct.pack('<H', len(header)) + header + struct.pack('<4d', *range(file, file + 4)))
    write('customers.tsv', ''.join(f'{i}\tname {i}\n' for i in range(0, 300, 2)))
    write('orders.tsv', ''.join(f'order {i}\t{random.randrange(300)}\t{i % 90}\n' for i in range(2000)))
    write('events.tsv', ''.join(f'{random.randrange(300)}\t{random.randrange(40000)}\n' for _ in range(4000)))
    write('links', ''.join(f'p{a}\tp{b}\n' for a, b in sorted({(random.randrange(190), int(random.random() ** 2 * 200))
                                                                 for _ in range(1500)})))
    for file in range(5):
        write(f'logs/{file}.gz', ''.join(f'12:00 host{random.randrange(9)} an {random.choice(["error", "answer"])} of {i}\n'
                                        for i in range(500)))
    write('broken.log', '12:00 host1 an error\n' * 50 + 'cut\n' + '12:01 host2 an error\n' * 70)
    write('prices.tsv', ''.join(f'town {int(random.random() ** 3 * 40)}\t{random.randrange(100000) / 100}\n' for _ in range(5001)))
    write('notes.csv', 'name,note,amount\n' + ''.join(f'"n, {i % 7}","a ""note"",\nof two lines",{i}.5\n' for i in range(3000)))
    write('events.jsonl', ''.join(json.dumps({'user': f'u{i % 11}', 'bytes': i}) + '\n' for i in range(3000)))
    write('simulate', '#!/bin/sh\necho "seed $2: $(($2 * 7 % 11))"\n')
    os.chmod('simulate', 0o755)


def same(output, expected):
    found = sorted(lines(output))
    expected = sorted(expected)
    assert found == expected, f'{output}: {found[:3]} …, not {expected[:3]} …'


def counted(counts):
    return [f'{key}\t{count}' for key, count in counts.items()]


def same_top(output, all_lines, n, column=1):
    """Which of equal numbers come first is left open."""
    found = lines(output)
    number = lambda line: float(line.split('\t')[column])
    assert not collections.Counter(found) - collections.Counter(all_lines), f'{output}: other lines'
    assert [number(line) for line in found] == sorted(map(number, all_lines), reverse=True)[:n], f'{output}: {found}'


def kmers():
    reads = [record.split('\n')[1] for path in glob.glob('reads/*') for record in read(path).split('@r')[1:]]
    counts = counted(collections.Counter(read[i:i + 21] for read in reads for i in range(len(read) - 20)))
    same('kmers', counts)
    same_top('frequent', counts, 20)


def pipeline():
    for sample in 1, 2:
        bases = read(f'reads/{sample}.fastq.gz').splitlines()[1::4]
        assert read(f'{sample}.unique').splitlines() == sorted(set(bases))


def integral():
    """To five standard errors."""
    assert abs(float(read('integral/part-*')) - math.sqrt(math.pi) / 2 * math.erf(1)) < 8e-4


def arrays():
    assert struct.unpack('<4d', open('total.npy', 'rb').read()[-32:]) == (3, 6, 9, 12)


def frames():
    same('spectrum', ['\t'.join(str(i * sum(b'ab')) for i in range(64))])


def tables():
    names = dict(rows('customers.tsv'))
    same('joined', ['\t'.join([id, order, more] + ([names[id]] if id in names else [])) for order, id, more in rows('orders.tsv')])
    times = collections.defaultdict(list)
    for id, time in rows('events.tsv'):
        times[id].append(int(time))
    sessions = []
    for id in times.keys() & names.keys():
        last = None
        for time in sorted(times[id]):
            if last is None or time - last > 1800:
                sessions.append([id, time, time, 0])
            last = sessions[-1][2] = time
            sessions[-1][3] += 1
    same('visits/sessions', [f'{id}\t{names[id]}\t{begin}\t{end - begin}\t{count}' for id, begin, end, count in sessions])


def pagerank():
    """As it is defined: what pages without links have goes to all."""
    links = collections.defaultdict(list)
    for page, to in rows('links'):
        links[page].append(to)
    pages = sorted(set(links) | {to for all in links.values() for to in all})
    rank = dict.fromkeys(pages, 1 / len(pages))
    for _ in range(100):
        given = dict.fromkeys(pages, 0)
        for page in pages:
            for to in links[page] or pages:
                given[to] += rank[page] / len(links[page] or pages)
        rank = {page: 0.15 / len(pages) + 0.85 * given[page] for page in pages}
    found = {page: float(value) for page, value in (line.split('\t') for line in lines('ranks'))}
    assert found.keys() == rank.keys()
    assert all(abs(found[page] - len(pages) * rank[page]) < 1e-4 for page in pages), 'not the rank'
    same_top('important', lines('ranks'), 10)


def errors():
    same('errors', counted(collections.Counter(line.split()[1] for line in read('logs/*').splitlines() if 'error' in line)))


def prices():
    by_price = sorted(read('prices.tsv').splitlines(), key=lambda line: -float(line.split('\t')[1]))
    assert read('sorted.tsv').splitlines() == sorted(by_price, key=lambda line: line.split('\t')[0])
    same_top('dearest', read('prices.tsv').splitlines(), 100)
    towns = collections.defaultdict(list)
    for town, price in rows('prices.tsv'):
        towns[town].append(float(price))
    assert json.loads(read('towns/_SUCCESS'))['counters']['distinct'] == len(towns)
    same('medians', [f'{town}\t{statistics.median(all)}' for town, all in towns.items()])


def simulations():
    assert lines('results') == [f'seed {i}: {i * 7 % 11}' for i in range(1, 1001)]


def formats():
    sums = collections.Counter()
    for name, _, amount in list(csv.reader(open('notes.csv', newline='')))[1:]:
        sums[name] += float(amount)
    assert {name: float(total) for name, total in csv.reader(open('amounts.csv', newline=''))} == sums
    sizes = collections.Counter()
    for event in map(json.loads, open('events.jsonl')):
        sizes[event['user']] += event['bytes']
    assert dict(map(json.loads, open('sizes.jsonl'))) == sizes


def wrong():
    same('repaired', ['host1\t50', 'host2\t70'])
    counts = counted(collections.Counter(town for town, _ in rows('prices.tsv')))
    same('keys', counts)
    same_top('frequent-keys', counts, 3)


if sys.argv[1] == 'make':
    make()
else:
    recipes = [pipeline, frames, simulations, integral, arrays, kmers, tables, pagerank, errors, prices, formats, wrong]
    recipes[int(sys.argv[1][-2:]) - 1]()
