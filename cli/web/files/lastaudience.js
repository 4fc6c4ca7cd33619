// Keeps the list for the audience of new shares at the last choice, which the peer remembers for all browsers.

import { one, post } from './api.js'
import { alarm } from './dom.js'

const route = 'shares/last-audience'
const earlierKey = 'choice-scope' // in localStorage, where release 0.7.0 has kept the choice

/** @type {(value: string) => string} */
const choiceOf = value => value || 'everybody'

/** @returns {Promise<string>} */
async function loadChoice() {
  const earlier = localStorage.getItem(earlierKey)
  if (earlier === null) return (await one(route)).choice

  const { choice } = await post(route, { choice: choiceOf(JSON.parse(earlier)), if_stricter: true })
  localStorage.removeItem(earlierKey)
  return choice
}

/**
 * rememberAudience returns when the list shows the last choice. Afterwards, it reports each new one to the peer.
 * @param {{ select: HTMLSelectElement, draw: () => void }} audience
 * @returns {Promise<void>}
 */
export async function rememberAudience({ select, draw }) {
  let isChosen = false
  let saving = Promise.resolve() // keeps the requests in order
  select.addEventListener('change', () => {
    const choice = choiceOf(select.value)
    isChosen = true
    saving = saving.then(() => post(route, { choice })).catch(alarm)
  })

  const choice = await loadChoice()
  if (isChosen) return
  select.value = choice === 'everybody' ? '' : choice
  draw()
}
