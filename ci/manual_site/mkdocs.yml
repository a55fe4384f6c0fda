# ci/site builds with this file. hooks.py adds the navigation.
site_name: norn manual
docs_dir: !ENV [NORN_MANUAL, ../../server/manual]
site_dir: ../../build/site
use_directory_urls: false
theme:
  name: null
  custom_dir: theme
  include_search_page: false  # it would replace the page of search.md
  search_index_only: false
plugins:
  - search
markdown_extensions:
  - toc:
      toc_depth: 2
hooks:
  - hooks.py
