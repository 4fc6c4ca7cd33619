// Reports the devices that a synced folder has lost.

import { post } from './api.js'
import { h, keyed, remover } from './dom.js'
import { t } from './lang.js'
import { among } from './text.js'

/** @type {(path: string) => import('./syncparts.js').Part} */
export function makeDepartures(path) {
  const element = h('div')
  const makeNotice = (/** @type {{peer: string, name: string}} */ { peer, name }) => ({
    element: h('div', { class: 'item short' }, h('p', { class: 'text' }, t.deviceLeft(among(name))),
      remover(t.deviceLeft(among(name)), () => post('sync', { dir: path, dismiss: peer }))),
  })
  return {
    element,
    update({ former = [] }) {
      keyed(element, former, device => device.peer, makeNotice)
      return former.length
    },
  }
}
