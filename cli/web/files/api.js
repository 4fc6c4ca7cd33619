// Client for the control API, which is documented in /api/v1/openapi.json.

import { t } from './lang.js'
import { authorization, checkLogin } from './session.js'

const root = '/api/v1/'

// APIError is an error response of the API.
export class APIError extends Error {
  constructor(line) {
    super(line.message ?? t.notAsExpected)
    Object.assign(this, { reason: line.reason, kind: line.kind, key: line.key, values: line.values, hint: line.hint, candidates: line.candidates, similar: line.similar })
  }
}

async function ask(path, options) {
  let answer
  try {
    answer = await fetch(root + path, { ...options, headers: { ...options?.headers, Authorization: authorization() }, redirect: 'error' })
  } catch (error) {
    if (error.name === 'AbortError') throw error
    throw new APIError({ message: t.notRunning })
  }
  checkLogin(answer.status)
  if (!answer.ok) throw new APIError(await answer.json().catch(() => ({})))
  return answer
}

/**
 * textLines yields the lines of a response as they arrive, without empty ones.
 * @param {Response} answer
 * @returns {AsyncGenerator<string>}
 */
async function* textLines(answer) {
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  try {
    for (;;) {
      const { value, done } = await reader.read()
      if (done) break
      const parts = (rest + value).split('\n')
      rest = parts.pop()
      yield* parts.filter(Boolean)
    }
  } finally {
    reader.cancel().catch(() => {})
  }
}

// lines yields the JSON lines of a response as they arrive. It throws an APIError for an
// error line.
async function* lines(answer) {
  for await (const text of textLines(answer)) {
    const line = JSON.parse(text)
    if (line.event === 'error') throw new APIError(line)
    yield line
  }
}

/**
 * events yields the kind and the data of each event of the peer, until the connection ends. It does not use
 * EventSource, which can't send the key.
 * @param {AbortSignal} signal
 * @returns {AsyncGenerator<[string, any]>}
 */
export async function* events(signal) {
  let kind = ''
  for await (const text of textLines(await ask('events', { signal }))) {
    if (text.startsWith('event: ')) kind = text.slice('event: '.length)
    if (text.startsWith('data: ')) yield [kind, JSON.parse(text.slice('data: '.length))]
  }
}

// query encodes the parameters of a request, without undefined ones.
const query = values => new URLSearchParams(Object.entries(values).filter(([, v]) => v !== undefined)).toString()

export async function* list(path, values = {}, signal) {
  yield* lines(await ask(path + '?' + query(values), { signal }))
}

// all returns a list as an array, with at most max entries.
export async function all(path, values = {}, max = 10000) {
  const found = []
  for await (const line of list(path, values)) {
    found.push(line)
    if (found.length >= max) break
  }
  return found
}

export async function one(path, values = {}) {
  return (await ask(path + '?' + query(values))).json()
}

/** @type {(path: string, values: Record<string, string>, signal?: AbortSignal) => Promise<Blob>} */
export const blob = async (path, values, signal) => (await ask(path + '?' + query(values), { signal })).blob()

/** @type {(path: string) => Promise<void>} checkFile throws the reason why a file of the peer's computer can't be opened. */
export async function checkFile(path) {
  await (await ask('file?' + query({ path }), { headers: { Range: 'bytes=0-0' }, cache: 'no-store' })).blob()
}

// change sends a request that changes something. It calls on with each line of the
// response, and returns the last line.
export async function change(method, path, body = {}, on = line => {}, signal) {
  let last
  const answer = await ask(path, { method, headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body), signal })
  for await (const line of lines(answer)) on(last = line)
  return last
}

export const post = (path, body, on, signal) => change('POST', path, body, on, signal)

/** @type {(path: string, body: Blob, signal: AbortSignal) => Promise<any>} postBytes returns the only line of the response. */
export const postBytes = async (path, body, signal) =>
  (await ask(path, { method: 'POST', headers: { 'Content-Type': 'application/octet-stream' }, body, signal })).json()

export const remove = (path, body) => change('DELETE', path, body)

// upload sends a file, and calls on with the number of bytes sent so far. It does not use
// fetch, which does not report this.
export function upload(file, values, on, signal) {
  return new Promise((resolve, reject) => {
    const request = new XMLHttpRequest()
    request.open('POST', root + 'uploads?' + query(values))
    request.setRequestHeader('Content-Type', 'application/octet-stream')
    request.setRequestHeader('Authorization', authorization())
    request.upload.onprogress = event => on(event.loaded)
    request.onerror = () => ask('status').then(() => { // the peer is reachable, so the file is the problem
      throw new APIError({ message: t.unreadable(file.name) })
    }).catch(reject)
    request.onabort = () => reject(new DOMException('stopped', 'AbortError'))
    request.onload = () => {
      let line = {}
      try { line = JSON.parse(request.responseText) } catch { /* reported below */ }
      if (request.status === 200) resolve(line)
      else reject(new APIError(line))
    }
    const abort = () => request.abort()
    signal.addEventListener('abort', abort)
    request.onloadend = () => signal.removeEventListener('abort', abort)
    request.send(file)
  })
}
