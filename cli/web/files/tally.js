// The outcome of a transfer that lacks files, in the same words for all rows.

import { t } from './lang.js'

/** @typedef {{files: number, of: number}} Tally */

/** @typedef {{tally?: Tally, picked?: {count: number}, batch?: object}} Counted The tally of a batch counts its downloads. */

/**
 * lacksFiles reports whether files are missing that the receiver has asked for.
 * @type {(transfer: Counted) => boolean}
 */
export const lacksFiles = ({ tally, picked }) => !!tally && tally.files < Math.min(tally.of, picked?.count ?? Infinity)

/**
 * describePart returns a text such as "Only 7 of 8 files", or '' for a whole transfer. A deliberate pick has no "Only".
 * @type {(transfer: Counted) => string}
 */
export function describePart({ tally, picked, batch }) {
  if (!tally) return picked ? t.onlySomeFiles : '' // an earlier release has not counted the files
  if (tally.files >= tally.of) return ''
  if (!lacksFiles({ tally, picked })) return t.filesCopied(tally.files, tally.of)
  return (batch ? t.onlyItems : t.onlyFiles)(tally.files, tally.of)
}
