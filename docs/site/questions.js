// Lets the theme's search take whole questions. It runs in the search's worker, before the theme's own code.
const TOP_OF_PAGE = 0.5 // the theme would put a page's first lines far ahead of its sections
const FILLERS = /\b(happens?|much|many|see|use|want)\b|[^\w ]/gi

// The index has the stems of words, and no stop words.
addEventListener("message", ({data: message}) => {
    if (typeof message.data !== "string")
        return
    const words = lunr.tokenizer(message.data.replace(FILLERS, " ")).filter(lunr.stopWordFilter)
    const stems = words.map(word => String(lunr.stemmer(word)))
    message.data = stems.join(" ") || message.data
    lunr.Index.prototype.search = function () { return find(this, stems) }
})

// Only an unknown word may be the beginning of a longer one. Sections with more of the words come first.
function find(index, stems) {
    const terms = stems.map(stem => stem in index.invertedIndex ? stem : `${stem}*`)
    const hits = terms.length ? index.query(query => query.term(terms, {usePipeline: false})) : []
    for (const hit of hits)
        hit.score *= Object.keys(hit.matchData.metadata).length * (hit.ref.includes("#") ? 1 : TOP_OF_PAGE)
    return hits
}
