# For `make site`. The navigation is the table of contents in index.md (hooks.py).
site_name: Trireme
docs_dir: ..
exclude_docs: |
  /site/*
  !/site/wide.css
  /man/
  /Makefile.inc
  *.awk
use_directory_urls: false
validation: {omitted_files: warn, absolute_links: warn, unrecognized_links: warn, anchors: warn}
extra_css: [site/wide.css]
hooks: [hooks.py]
theme:
  name: material
  font: false # it would come from the network
  features: [navigation.footer, toc.integrate, content.code.copy]
plugins:
  - search:
      separator: '[\s\-,:;=()\[\]"`/*?]+|\.(?!\d)'
      pipeline: [trimmer, stopWordFilter, stemmer]
      fields: {title: {boost: 2.0}, text: {boost: 1.0}}
  - offline
extra:
  polyfills: [assets/iframe-worker.js] # the name keeps `offline` from fetching its own; see hooks.py
markdown_extensions:
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}} # as GitHub does
  - pymdownx.highlight
  - pymdownx.superfences
