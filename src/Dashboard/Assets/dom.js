// Builds and updates elements. Strings only ever become text nodes, so stored text cannot turn into markup.

const svgTags = new Set(['svg', 'path', 'line']);

/** Creates an element. The attribute `key` identifies it across updates, and `on…` attributes are event handlers. */
export function h(tag, attributes, ...children) {
    const element = svgTags.has(tag) ? document.createElementNS('http://www.w3.org/2000/svg', tag) : document.createElement(tag);
    for (const [name, value] of Object.entries(attributes ?? {})) {
        if (name === 'key' || name.startsWith('on')) element[name] = value;
        else if (value !== false && value != null) element.setAttribute(name, value === true ? '' : value);
    }
    element.append(...present(children));
    return element;
}

const present = children => children.flat(Infinity).filter(child => child !== false && child != null && child !== '');

/** Makes an element show new content. It keeps the nodes that are already there, and with them the focus and the selection. */
export function update(target, ...children) {
    patchChildren(target, h('div', null, children));
}

function keyed(parent) {
    const counts = new Map();
    return new Map([...parent.childNodes].map(node => {
        const name = `${node.nodeName} ${node.key ?? ''}`;
        counts.set(name, (counts.get(name) ?? 0) + 1);
        return [`${counts.get(name)} ${name}`, node];
    }));
}

function patchChildren(target, source) {
    const existing = keyed(target);
    const wanted = keyed(source);

    // Moving a node takes its focus away. Removing first means that the remaining rows of a sorted list never move.
    for (const [key, node] of existing) {
        if (!wanted.has(key)) node.remove();
    }
    let next = target.firstChild;
    for (const [key, fresh] of wanted) {
        const node = existing.get(key) ?? fresh;
        if (node !== fresh) patch(node, fresh);
        if (node === next) next = next.nextSibling;
        else target.insertBefore(node, next);
    }
}

function patch(node, fresh) {
    if (node.nodeType === Node.TEXT_NODE) {
        if (node.data !== fresh.data) node.data = fresh.data;
        return;
    }
    for (const name of node.getAttributeNames()) {
        if (!fresh.hasAttribute(name)) node.removeAttribute(name);
    }
    for (const { name, value } of fresh.attributes) {
        if (node.getAttribute(name) !== value) node.setAttribute(name, value);
    }
    node.onclick = fresh.onclick;
    patchChildren(node, fresh);
}

export function hasSelection(element) {
    const selection = getSelection();
    return !selection.isCollapsed && selection.getRangeAt(0).intersectsNode(element);
}
