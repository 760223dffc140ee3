# The manual as a site: run deploy/site/build. hooks.py takes the navigation from the manual's index.md.
# The site loads nothing from other hosts, so it has no web fonts and no `repo_url`, for which the theme queries GitHub.
site_name: Orlop manual
docs_dir: ../manual
hooks: [hooks.py]
theme:
  name: material
  custom_dir: theme
  font: false
  features: [search.highlight]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: blue grey}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: blue grey}
extra_css: [manual.css]
markdown_extensions:
  - tables
  - pymdownx.highlight: {pygments_lang_class: true}
  - pymdownx.superfences
  - toc: {permalink: true}
