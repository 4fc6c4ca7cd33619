// Shows the shares of another device in the folder view. Their names and notes come from that device, so they may be false.

import { one } from './api.js'
import { $ } from './dom.js'
import { follower, publisherOf } from './followed.js'
import { groupBy } from './groupby.js'
import { elsewhere, opensInTab } from './here.js'
import { t } from './lang.js'
import { addressOf, describePicks, loadTree, showView, sourcesAt } from './pictures.js'
import { getAll } from './transfers.js'
import { withoutIsolation } from './visible.js'

/** @import { Entry } from './folderview.js' */

/**
 * showShares asks a device for its shares. Each entry inside a shared folder has that share as its property "share".
 * @param {{ peer: string, neighbor?: { addrs: string[] } }} device
 * @param {string} name of the device, as a line of text has it
 * @returns {void}
 */
export function showShares({ peer, neighbor }, name) {
  const addrs = neighbor?.addrs.slice(0, 4) ?? ['/p2p/' + peer]
  /** @type {Map<Entry, (folder?: Entry) => Entry[]>} */
  const listers = new Map()

  /** @type {(folder: Entry) => Promise<Entry[]>} */
  async function listFolder(folder) {
    const share = shareOf(folder)
    if (!listers.has(share)) listers.set(share, await loadTree(share.id, addrs[0]))
    return listers.get(share)(folder.share && folder).map(entry => ({ ...entry, share }))
  }

  /** @type {(entry: Entry, more?: Record<string, string>) => string} */
  const locate = (entry, more) => addressOf({ id: shareOf(entry).id, peer, name: entry.name }, { ...entry.share && { path: entry.path }, ...more })

  showView({
    name: withoutIsolation(name), // the view would show the marks as hidden characters
    list: folder => folder ? listFolder(folder) : listShares(peer),
    ...sourcesAt(locate),
    address: entry => isOpenedByBrowser(entry) ? locate(entry) : undefined,
    actions: folder => canFollow(folder) ? [follower(folder.name, () => folder.publisher, folder.id)] : [],
    async download(entries) {
      const requests = [...groupBy(entries, shareOf)]
        .map(([share, picks]) => ({ what: share.id, name: share.name, peers: addrs, ...describePicks(picks, picks.includes(share)) }))
      await getAll(requests)
      $('dialog').close()
    },
  })
}

/** @type {(peer: string) => Promise<Entry[]>} */
async function listShares(peer) {
  const { shares, more } = await one('device/shares', { peer })
  if (!shares.length) throw new Error(t.sharesNothing)
  if (more) $('dialog-alarm').textContent = t.onlyNewestShares(shares.length)
  return shares
}

/** @type {(entry: Entry) => Entry} */
const shareOf = entry => entry.share ?? entry

/** @type {(entry: Entry) => boolean} On the peer's own computer, the browser would only save what the peer can download. */
const isOpenedByBrowser = entry => entry.kind !== 'dir' && (elsewhere || opensInTab(entry.name))

/** @type {(folder?: Entry) => boolean} Only a whole share has a publisher. */
const canFollow = folder => !!folder?.publisher && folder.watched !== false && !!publisherOf([folder.publisher])
