using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>An application that <c>coordination app add</c> has registered.</summary>
/// <param name="Name">The application's name.</param>
/// <param name="Root">The server path of its root znode, which is also its chroot.</param>
/// <param name="Identities">The identities that it connects with, as <c>scheme:id</c>, such as <c>x509:CN=orders</c>.</param>
/// <param name="Services">The names under <see cref="ApplicationRegistry.ServicesPath"/> at which only it may register instances.</param>
internal sealed record RegisteredApplication(string Name, ZnodePath Root, IReadOnlyList<string> Identities, IReadOnlyList<string> Services);
