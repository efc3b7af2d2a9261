using System.Text.Json;
using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;

namespace Coordination.Recipes;

/// <summary>Reads the applications that <c>coordination app add</c> has registered. A client with a chroot sees none.</summary>
internal static class ApplicationRegistry
{
    /// <summary>Gets the parent of new application roots, <c>/apps</c>. Its children that start with a colon are not applications.</summary>
    public static ZnodePath AppsPath { get; } = new("/apps");

    /// <summary>Gets the znode that has one record for each application, <c>/apps/:registry</c>.</summary>
    public static ZnodePath RegistryPath { get; } = new("/apps/:registry");

    /// <summary>Gets the base path of the services that all applications can discover, <c>/apps/:services</c>.</summary>
    public static ZnodePath ServicesPath { get; } = new("/apps/:services");

    /// <summary>Reads all applications.</summary>
    /// <param name="client">A client without a chroot.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The applications, ordered by name. The list is empty if the ensemble has no registry.</returns>
    /// <exception cref="AccessDeniedException">The client may not read the registry.</exception>
    /// <exception cref="InvalidDataException">A record is damaged.</exception>
    public static async Task<IReadOnlyList<RegisteredApplication>> ListAsync(ICoordinationClient client, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        await LeaveContext.Now();
        ZnodeChildren records;
        try
        {
            records = await client.GetChildrenAsync(RegistryPath, cancellationToken);
        }
        catch (ZnodeNotFoundException)
        {
            return [];
        }

        RegisteredApplication?[] found =
            await Task.WhenAll(records.Names.Order(StringComparer.Ordinal).Select(name => FindAsync(client, name, cancellationToken)));
        return [.. found.OfType<RegisteredApplication>()];
    }

    /// <summary>Reads one application. An application may read its own record.</summary>
    /// <param name="client">A client without a chroot.</param>
    /// <param name="name">The application's name, which is case-sensitive.</param>
    /// <param name="cancellationToken">A token that cancels the call.</param>
    /// <returns>The application, or <see langword="null"/> if none has this name.</returns>
    /// <exception cref="AccessDeniedException">The client may not read the record.</exception>
    /// <exception cref="InvalidDataException">The record is damaged.</exception>
    public static async Task<RegisteredApplication?> FindAsync(ICoordinationClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(name);
        await LeaveContext.Now();
        if (name.Contains('/') || !ZnodePath.TryParse($"{RegistryPath}/{name}", null, out ZnodePath path))
            return null;
        if (await client.TryGetAsync(path, cancellationToken) is not { } znode)
            return null;

        ApplicationRecord? record = znode.Read(ApplicationJson.Default.ApplicationRecord);
        if (record is null || !ZnodePath.TryParse(record.Root, null, out ZnodePath root) || root.IsRoot)
            throw new InvalidDataException(OneLine(
                $"The application record {path} has no valid root. Delete it, and add the application again."));
        return new(name, root, record.Identities ?? [], record.Services ?? []);
    }
}

internal sealed record ApplicationRecord(string? Root, string[]? Identities, string[]? Services);

[JsonSourceGenerationOptions(JsonSerializerDefaults.Web)]
[JsonSerializable(typeof(ApplicationRecord))]
internal sealed partial class ApplicationJson : JsonSerializerContext;
