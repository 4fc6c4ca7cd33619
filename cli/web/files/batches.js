// Merges the downloads of one action, such as "Download all". The API has a record for each of them, and the page shows one row.

import { groupBy } from './groupby.js'
import { countSaved, subjectOf } from './now.js'

/** @import { Row } from './activity-files.js' */

/**
 * These types are Batch and Transfer in openapi.json.
 * @typedef {{id: string, count: number}} Batch
 * @typedef {{id: string, name: string, state: string, done: number, total: number, batch?: Batch} & Record<string, any>} Download
 */

const { compare } = new Intl.Collator(undefined, { numeric: true })

/** @type {(count: number) => Batch} It does not use crypto.randomUUID, which a page from another machine lacks. */
export const makeBatch = count => ({ id: crypto.getRandomValues(new Uint32Array(3)).join('-'), count })

/**
 * mergeBatches puts each batch in the place of its first record.
 * @type {<T extends {batch?: Batch}>(records: T[], merge: (members: T[]) => any) => T[]}
 */
function mergeBatches(records, merge) {
  const groups = groupBy(records, record => record.batch?.id ?? record)
  return [...groups.values()].map(members => members[0].batch ? merge(members) : members[0])
}

/** @type {(rows: Row[]) => Row[]} mergeRows takes saved rows, newest first. */
export const mergeRows = rows => mergeBatches(rows, members => {
  const { batch, time } = members[0]
  const unfinished = members.filter(row => row.outcome !== 'done')
  const received = members.length - unfinished.length
  const { outcome, reason, cause } = unfinished[0] ?? { outcome: received < batch.count ? 'stopped' : 'done' }

  const sources = groupBy(members.filter(row => row.peer || row.mirror), row => row.peer || row.mirror)
  const [source] = [...sources.values()][0] ?? members
  const others = Math.max(sources.size - 1, ...members.map(row => row.others ?? 0))

  return {
    ...source, id: batch.id, time, outcome, reason, cause, others,
    items: members.flatMap(row => row.items).sort((a, b) => compare(a.name, b.name)),
    count: batch.count,
    size: members.reduce((sum, row) => sum + row.size, 0),
    tally: { files: received, of: batch.count },
  }
})

/**
 * mergeDownloads gives a batch the most active state of its members.
 * @param {Download[]} downloads
 * @param {(batch: Batch) => boolean} isStarting reports whether further members are about to appear
 * @returns {Download[]}
 */
export const mergeDownloads = (downloads, isStarting) => mergeBatches(downloads, members => {
  const { batch } = members[0]
  const states = Object.fromEntries(groupBy(members, one => one.state))
  const state = ['running', 'paused', 'failed', 'done'].find(state => states[state])
  const received = Math.max(states.done?.length ?? 0, countSaved(subjectOf({ batch }))) // the peer lists only some complete downloads

  return {
    id: batch.id,
    batch,
    members: members.toSorted((a, b) => compare(a.name, b.name)),
    state: state === 'done' && isStarting(batch) ? 'running' : state,
    error: states.failed?.[0].error,
    tally: { files: received, of: batch.count },
  }
})
