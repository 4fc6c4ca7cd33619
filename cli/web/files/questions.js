// Notices about followed and synced folders that wait for the user's decision. They lead to the view that has the question.

import * as attention from './attention.js'
import { $, button, h, keyed } from './dom.js'
import { t } from './lang.js'
import { go, isShown } from './places.js'
import { among } from './text.js'

const asking = new Map() // lists of {id, text, view}, by view

// update sets the folders of a view.
export function update(view, dirs) {
  asking.set(view, dirs.filter(dir => dir.state === 'asking').map(dir => ({ id: view + ' ' + dir.dir, text: t.folderAsks(among(dir.name)), view })))
  attention.ask(view, asking.get(view))
  draw()
}

export function draw() {
  keyed($('questions'), [...asking.values()].flat().filter(q => !isShown(q.view)), q => q.id, ({ text, view }) => {
    const show = button(t.show, t.onThing(t.show, text), () => go(view))
    show.className = 'main'
    return { element: h('li', { class: 'item short' }, h('p', { class: 'text' }, text), h('div', { class: 'acts' }, show)) }
  })
}
