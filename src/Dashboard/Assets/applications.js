// The application selector. The choice is the parameter `app`, which every link keeps.
import { read } from './api.js';
import { h, update } from './dom.js';
import { exact } from './format.js';
import { current, link } from './route.js';
import { muted } from './widgets.js';

const select = document.getElementById('application');

/** Finding chroots walks the tree, so a complete list is read again only this often, or when the viewer turns to the selector. */
const interval = 60_000;

let items = [];
let roots = [];
let dueAt = 0;
let hurriesUntil = 0;
let isReading = false;

/** Reads the list with every refresh for a while. After an outage, the instances need some seconds to return. */
function hurry() {
    dueAt = 0;
    hurriesUntil = Date.now() + 15_000;
}

export const applications = () => items;

/** The name of the innermost application that contains a path, unless the page shows only one application. */
export const ownerOf = path => current().parameters.app ? null : items.findLast(item => `${path}/`.startsWith(`${item.root}/`))?.name;

/** Links to the selected application's reported roots that a page does not show. An empty page keeps looking for them. */
export function otherRoots(page, shown, isEmpty) {
    if (isEmpty) hurry();
    const others = roots.filter(root => !shown.includes(root) && `${root}/`.startsWith(`${current().parameters.app ?? ''}/`));
    return others.length > 0 && h('nav', { class: 'chips', key: 'reported', 'aria-label': 'Other roots' },
        muted('Instances load:'), others.map(path => h('a', { key: path, href: link(page, { path }) }, exact(path))));
}

export function showApplications(page) {
    select.onchange = () => location.hash = link(page, { app: select.value });
    render();
}

export async function refreshApplications(isConnected) {
    if (!isConnected) return hurry();
    if (isReading || Date.now() < dueAt) return;
    isReading = true;
    const reply = await read('applications', {}).catch(() => null);
    const isComplete = reply?.data?.scan.isComplete;
    isReading = false;
    dueAt = isComplete && Date.now() > hurriesUntil ? Date.now() + interval : 0;
    if (reply?.data && (isComplete || reply.data.roots.length > roots.length)) roots = reply.data.roots;
    if (reply?.data && (isComplete || reply.data.items.length > items.length)) items = reply.data.items;
    render();
}

function render() {
    const { app = '' } = current().parameters;
    const options = [{ root: '', name: 'All applications' }, ...items];
    if (!options.some(item => item.root === app)) options.push({ root: app, name: app });
    update(select, options.map(item => h('option', { key: item.root, value: item.root }, item.name)));
    if (select.value !== app) select.value = app;
    select.parentElement.hidden = options.length === 1;
}

select.onfocus = () => dueAt = 0;
