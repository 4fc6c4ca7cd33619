// Moves the choices that releases up to 0.7.0 have kept in this browser to the peer, which applies them to all browsers and commands.

import { one, post } from './api.js'
import { alarm } from './dom.js'

/** @type {Record<string, (stored: string) => Promise<unknown>>} by the keys in localStorage */
const movers = {
  async 'choice-passOn'(stored) { // only the stricter choice moves
    if (stored !== 'false') return
    const { serve, locked } = await one('settings')
    if (serve && !locked.serve) await post('settings', { serve: false })
  },
  async elsewhere(path) {
    if (!(await one('folders')).elsewhere) await post('folders/elsewhere', { path })
  },
  async 'synced-devices'() {}, // the peer notes later departures itself
}

/** @type {() => Promise<void>} handOver keeps a choice that the peer could not save, for the next visit. */
export async function handOver() {
  for (const [key, move] of Object.entries(movers)) {
    const stored = localStorage.getItem(key)
    if (stored !== null) await move(stored).then(() => localStorage.removeItem(key), alarm)
  }
}
