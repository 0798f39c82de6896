# SPDX-License-Identifier: Apache-2.0
# build_site.py adds the directories, the version and the navigation.
site_name: lockd
site_description: A distributed lock service with leases, fencing tokens and leader election
use_directory_urls: false # The links then also work without a web server.
theme:
  name: material
  font: false # The default fonts come from another host.
  icon:
    logo: material/lock
  favicon: icon.svg
  features: [navigation.top]
  palette:
    - {media: "(prefers-color-scheme: light)", scheme: default, primary: teal, toggle: {icon: material/weather-night, name: Dark mode}}
    - {media: "(prefers-color-scheme: dark)", scheme: slate, primary: teal, toggle: {icon: material/weather-sunny, name: Light mode}}
extra:
  generator: false
extra_css: [style.css]
markdown_extensions:
  - attr_list
  - toc: {permalink: true}
plugins:
  - search:
      separator: '[^\w-]+|--' # A flag such as --once-per stays one word.
