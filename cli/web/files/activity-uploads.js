// Says on the card of a share who has downloaded from it last.

import { describeAddress, describeAmount, describeResult, joinFacts } from './activity-row.js'
import { all } from './api.js'
import { clock, rememberAliases } from './text.js'

/** @import { Row } from './activity-files.js' */

const rowsMax = 500 // of the whole list
const linesMax = 3 // on one card

/** @type {Row[]} newest first */
let uploads = []

let changed = () => {}
/** @type {(f: () => void) => void} onChange sets the function to call after the uploads were loaded. */
export function onChange(f) { changed = f }

/** @returns {Promise<void>} */
export async function load() {
  uploads = (await all('activity', { limit: rowsMax })).filter(row => row.action === 'upload')
  rememberAliases(uploads)
  changed()
}

/** @type {(path: string) => string[]} */
export const describeUploads = path => uploads.filter(row => row.items[0].path === path).slice(0, linesMax)
  .map(row => joinFacts(describeResult(row), describeAddress(row), describeAmount(row), clock(row.time)))
