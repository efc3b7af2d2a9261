// The application selector. The choice is the parameter `app`, which every link keeps.
import { read } from './api.js';
import { h, update } from './dom.js';
import { current, link } from './route.js';

const select = document.getElementById('application');

/** Finding chroots walks the tree, so a complete list is read again only this often, or when the viewer turns to the selector. */
const interval = 60_000;

let items = [];
let dueAt = 0;

export const applications = () => items;

/** The name of the innermost application that contains a path, unless the page shows only one application. */
export const ownerOf = path => current().parameters.app ? null : items.findLast(item => `${path}/`.startsWith(`${item.root}/`))?.name;

export function showApplications(page) {
    select.onchange = () => location.hash = link(page, { app: select.value });
    render();
}

export async function refreshApplications() {
    if (Date.now() < dueAt) return;
    dueAt = Infinity;
    const reply = await read('applications', {}).catch(() => null);
    const isComplete = reply?.data?.scan.isComplete;
    dueAt = isComplete ? Date.now() + interval : 0;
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
