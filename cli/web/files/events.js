// Receives the events of the peer. A browser allows only six connections to the peer for
// all tabs together, so one tab receives the events and forwards them to the other tabs.

import { one } from './api.js'

const kinds = ['hello', 'transfers', 'shares', 'neighbor', 'groups', 'pins', 'follow', 'sync', 'links', 'offers', 'inbox']
const shared = 'p2pshare events' // name of the lock that the receiving tab holds, and of the channel between the tabs
const answerMax = 3000 // ms; a tab that a phone has suspended does not answer

// follow calls on[event](data) for each event, and on.line(connected) when the connection
// opens or closes. The first events describe the complete current state.
export function follow(on) {
  const others = new BroadcastChannel(shared)
  const me = String(Math.random())
  let known // in the receiving tab: the last event for each object, for tabs that open later
  let answered
  let turn

  const take = events => { for (const [kind, data] of events) on[kind]?.(data) }

  function hear(kind, data) {
    const of = kind + ' ' + (data.peer ?? data.id ?? '')
    if (kind === 'hello') for (const other of [...known.keys()].filter(key => key !== 'line ')) known.delete(other)
    if (data.state === 'left') known.delete(of)
    else known.set(of, [kind, data])
    take([[kind, data]])
    others.postMessage({ events: [[kind, data]] })
  }

  others.onmessage = ({ data: { asks, to, events } }) => {
    if (asks && known) others.postMessage({ to: asks, events: [...known.values()] })
    if (!events || known || (to ?? me) !== me) return
    answered = true
    take(events)
  }

  // lead receives the events until ended is aborted. The browser reconnects automatically,
  // unless the peer refused the connection.
  function lead(ended) {
    if (ended.aborted) return // this tab has requested the lock again meanwhile
    known = new Map()
    let source, again
    const connect = () => {
      source = new EventSource('/api/v1/events')
      source.onopen = () => hear('line', true)
      source.onerror = () => {
        hear('line', false)
        if (source.readyState !== EventSource.CLOSED) return
        again = setTimeout(connect, 2000)
        one('id').catch(() => {}) // detects whether the session has expired
      }
      for (const kind of kinds) source.addEventListener(kind, event => hear(kind, JSON.parse(event.data)))
    }
    connect()
    return new Promise(resolve => ended.addEventListener('abort', () => {
      clearTimeout(again)
      source.close()
      known = undefined
      resolve()
    }))
  }

  // wait requests the lock, and receives the events once this tab has it. With steal it
  // takes the lock from another tab.
  function wait(steal) {
    turn?.abort()
    const mine = turn = new AbortController()
    if (!navigator.locks) return void lead(mine.signal) // some browsers provide locks only to secure pages, and not for this address
    navigator.locks.request(shared, steal ? { steal } : { signal: mine.signal }, () => lead(mine.signal))
      .catch(() => { if (turn === mine) wait() }) // another tab has taken the lock
  }

  function look() {
    if (document.hidden || known) return
    answered = false
    others.postMessage({ asks: me })
    setTimeout(() => { if (!answered && !known) wait(true) }, answerMax)
  }
  document.addEventListener('visibilitychange', look)
  wait()
  look()
}
