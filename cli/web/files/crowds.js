// Says how many devices have each share, and when this computer is no longer needed.

import { joinFacts } from './activity-row.js'
import { $, h, keyed, setText } from './dom.js'
import { t } from './lang.js'
import { visible } from './text.js'

/**
 * @typedef {object} Crowd
 * @property {string} name
 * @property {string} id
 * @property {string} path
 * @property {number} devices
 * @property {number} have
 * @property {number} downloading
 * @property {number} unknown
 * @property {boolean} can_leave
 */

/** @type {Crowd[]} those in which nobody downloads any more */
let ended = []

let changed = () => {}
/** @type {(f: () => void) => void} onChange sets the function to call when describeEnded has other results. */
export function onChange(f) { changed = f }

/** @type {(crowd: Crowd) => string} */
const describe = ({ devices, have, downloading, unknown, can_leave }) => joinFacts(
  t.crowdHas(have, devices),
  unknown > 0 && t.crowdUnknown(unknown),
  can_leave ? t.crowdCanLeave : downloading > 0 && t.crowdDownloading(downloading))

/** @type {(path: string) => string[]} describeEnded returns the line for the card of a share, or none. */
export const describeEnded = path => ended.filter(crowd => crowd.path === path).map(describe)

/** @type {(event: {crowds?: Crowd[]}) => void} update is called after the uploads were drawn. */
export function update({ crowds = [] }) {
  const running = crowds.filter(crowd => crowd.downloading)
  keyed($('crowds'), running, crowd => crowd.path + crowd.id, makeRow)
  $('crowds').hidden = !running.length
  if (running.length) $('uploads').hidden = false

  const before = JSON.stringify(ended)
  ended = crowds.filter(crowd => !crowd.downloading)
  if (JSON.stringify(ended) !== before) changed()
}

function makeRow() {
  const name = h('bdi')
  const line = h('p')
  return {
    element: h('li', {}, h('h3', {}, name), line),
    /** @param {Crowd} crowd */
    update(crowd) {
      setText(name, visible(crowd.name))
      setText(line, describe(crowd))
      line.className = crowd.can_leave ? 'good' : ''
    },
  }
}
