// Reports the devices that a synced folder has lost. The peer lists only the present ones, so this browser remembers those that it has shown.

import { h, keyed, remover } from './dom.js'
import { t } from './lang.js'
import { among } from './text.js'

const storageKey = 'synced-devices'

/** @type {() => Record<string, Record<string, string>>} the names of devices, by folder and peer */
const load = () => JSON.parse(localStorage.getItem(storageKey) ?? '{}')

/** @type {(dirs: {dir: string, devices: {peer: string, name: string}[]}[]) => void} rememberDevices also forgets the other folders. */
export function rememberDevices(dirs) {
  const before = load()
  const entries = dirs.map(({ dir, devices }) => [dir, { ...before[dir], ...Object.fromEntries(devices.map(({ peer, name }) => [peer, name])) }])
  localStorage.setItem(storageKey, JSON.stringify(Object.fromEntries(entries)))
}

/** @type {(path: string, peer: string) => void} */
function forgetDevice(path, peer) {
  const known = load()
  delete known[path]?.[peer]
  localStorage.setItem(storageKey, JSON.stringify(known))
}

/** @type {(path: string) => import('./syncparts.js').Part} */
export function makeDepartures(path) {
  const element = h('div')
  let dir
  const makeNotice = (/** @type {string[]} */ [peer, name]) => ({
    element: h('div', { class: 'item short' }, h('p', { class: 'text' }, t.deviceLeft(among(name))), remover(t.deviceLeft(among(name)), () => {
      forgetDevice(path, peer)
      draw()
    })),
  })
  function draw() {
    const isListKnown = dir.state === 'current' || dir.state === 'updating' // a folder that can't start lists no device
    const left = isListKnown ? Object.entries(load()[path] ?? {}).filter(([peer]) => !dir.devices.some(device => device.peer === peer)) : []
    keyed(element, left, ([peer]) => peer, makeNotice)
    return left.length
  }
  return {
    element,
    update(now) {
      dir = now
      return draw()
    },
  }
}
