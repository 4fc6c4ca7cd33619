// The outcome of a transfer that lacks files, in the same words for all rows.

import { t } from './lang.js'

/** @typedef {{files: number, of: number}} Tally */

/**
 * describePart returns a text such as "Only 7 of 8 files", or '' for a whole transfer.
 * @type {(transfer: {tally?: Tally, picked?: object}) => string}
 */
export function describePart({ tally, picked }) {
  if (!tally) return picked ? t.onlySomeFiles : '' // an earlier release has not counted the files
  return tally.files < tally.of ? t.onlyFiles(tally.files, tally.of) : ''
}
