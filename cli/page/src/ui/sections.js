// The texts of the page in all languages, by their tags. This module runs only in Node.js:
// build.js replaces it with its result.

import { readFileSync, readdirSync } from 'node:fs'

const folder = new URL('../../../language/', import.meta.url)

export default Object.fromEntries(readdirSync(folder).filter(name => name.endsWith('.json')).sort()
  .map(name => {
    const { linkPage, folderView } = JSON.parse(readFileSync(new URL(name, folder), 'utf8'))
    return [name.replace('.json', ''), { linkPage, folderView }]
  }))
