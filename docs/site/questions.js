// Runs in the search's worker, before the theme's own code. The index has the stems of words, and no stop words.
// The theme would take each word of a question as it is, and as the beginning of any longer word.
addEventListener("message", ({data: message}) => {
    if (typeof message.data !== "string")
        return
    const words = lunr.tokenizer(message.data.replace(/[^\w ]/g, " ")).filter(lunr.stopWordFilter)
    const stems = words.map(word => String(lunr.stemmer(word)))
    const exactly = stem => `${stem}^1`
    message.data = stems.map(stem => stem.length < 4 ? exactly(stem) : stem).join(" ") || message.data
})
