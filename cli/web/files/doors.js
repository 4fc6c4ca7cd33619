// Connects the page with the desktop. It shows the files or the link with which a menu has opened the page, and reports
// whether the page is visible, because the daemon shows notifications only otherwise.

import { post } from './api.js'
import { leaveToDaemon } from './attention.js'
import { go } from './places.js'
import { prefill } from './receive.js'
import { preselect } from './send.js'
import { authorization, takeLoginCode } from './session.js'

const page = String(Math.random())
const reportEvery = 10000 // ms
let daemonNotifies = false
let isReportedVisible = false // the daemon may know that long before its answer arrives
let reportCount = 0

/**
 * start fills in what belongs to this tab's login code. It sends and receives nothing.
 * @returns {Promise<void>}
 */
export async function start() {
  document.addEventListener('visibilitychange', () => (daemonNotifies || isReportedVisible) && reportPresence())
  setInterval(() => daemonNotifies && !document.hidden && reportPresence(), reportEvery)
  const code = takeLoginCode()
  if (!code) return
  const { paths, link, view } = await post('doors/take', { code })
  if (view) go(view)
  if (paths) preselect(paths)
  if (link) prefill(link)
}

/**
 * reportPresence also works while the tab closes.
 * @returns {Promise<void>}
 */
export async function reportPresence() {
  const headers = { 'Content-Type': 'application/json', Authorization: authorization() }
  isReportedVisible = !document.hidden
  const body = JSON.stringify({ page, visible: isReportedVisible, number: ++reportCount, at_ms: Date.now() })
  daemonNotifies = await fetch('/api/v1/presence', { method: 'POST', headers, body, keepalive: true })
    .then(async answer => !!(await answer.json()).notifies)
    .catch(() => false) // the page reports again when it has reconnected
  leaveToDaemon(daemonNotifies)
}
