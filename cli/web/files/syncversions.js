// The versions of synced files, each with a button that restores it.

import { h, pages } from './dom.js'
import { pathIn } from './here.js'
import { t } from './lang.js'
import { buttonFor } from './syncparts.js'
import { among, exactClock, size } from './text.js'

/** @typedef {{path: string, name: string, by: string, time: string, size: number, current?: boolean, unconfirmed?: boolean}} Version */

const versionsPerPage = 10

/**
 * @param {string} title
 * @param {string} dir the path of the folder
 * @param {(request: {path: string, version: string}) => Promise<void>} restore
 * @returns {{element: HTMLElement, show: (versions: Version[]) => void}}
 */
export function makeVersions(title, dir, restore) {
  const list = h('ul', { class: 'inner', 'aria-label': title })
  const element = h('div', { hidden: true }, h('p', {}, h('strong', {}, title)), list)
  const makeRow = (/** @type {Version} */ v) => {
    const what = exactClock(v.time) + ' · ' + size(v.size)
    const meta = [among(v.path), v.by && among(v.by), v.current && t.currentVersion, v.unconfirmed && t.unconfirmedVersion]
    const action = !v.current && buttonFor(t.restoreVersion, among(v.path) + ', ' + what, () => restore({ path: pathIn(dir, v.path), version: v.name }))
    return {
      element: h('li', { class: 'item short' },
        h('div', { class: 'text' }, h('p', {}, what), h('p', { class: 'meta' }, meta.filter(Boolean).join(' · '))), h('div', { class: 'acts' }, action)),
    }
  }
  const show = (/** @type {Version[]} */ versions) => {
    element.hidden = !versions.length
    pages(list, versions, v => JSON.stringify(v), makeRow, '', () => show(versions), versionsPerPage)
  }
  return { element, show }
}
