using System.Text.Json.Serialization;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

internal sealed record Person(string Name, string Identity, bool IsFull);

/// <summary>The applications and people of an ensemble. The people and the retired identities are the value of the registry's znode.</summary>
/// <param name="Retired">The identities of removed applications and people.</param>
internal sealed record Roster(IReadOnlyList<RegisteredApplication> Applications, IReadOnlyList<Person> People, IReadOnlyList<string> Retired)
{
    public static async Task<Roster> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        await client.SyncAsync(ApplicationRegistry.RegistryPath, cancellationToken);
        RosterRecord? record = (await client.TryGetAsync(ApplicationRegistry.RegistryPath, cancellationToken))?.Read(RosterJson.Default.RosterRecord);
        return new(await ApplicationRegistry.ListAsync(client, cancellationToken), record?.People ?? [], record?.Retired ?? []);
    }

    /// <summary>Returns the identity that the tool issues certificates for, or null if the application has only identities of its own.</summary>
    public static string? IssuedIdentityOf(RegisteredApplication application) =>
        application.Identities.FirstOrDefault(identity => identity.Split('~')[0] == Identity.OfName(application.Name));

    public ReadOnlyMemory<byte> ToData() => ZnodeData.Json(new RosterRecord(People, Retired), RosterJson.Default.RosterRecord);

    public RegisteredApplication? FindApplication(string name) => Applications.FirstOrDefault(application => application.Name == name);

    public Person? FindPerson(string name) => People.FirstOrDefault(person => person.Name == name);

    /// <summary>
    /// Returns the identity for a new name. A name that was removed gets another subject, because the old one may still be in certificates
    /// that the tool did not issue and so could not revoke.
    /// </summary>
    public string NewIdentity(string name)
    {
        string identity = Identity.OfName(name);
        for (int generation = 2; Retired.Contains(identity, StringComparer.Ordinal); generation++)
            identity = Identity.OfName(Invariant($"{name}~{generation}"));
        return identity;
    }

    /// <summary>Throws if an application or a person has the name or one of the identities.</summary>
    public void RequireUnused(string name, IReadOnlyList<string> identities)
    {
        foreach (RegisteredApplication application in Applications)
            Check("application", application.Name, application.Identities);
        foreach (Person person in People)
            Check("person", person.Name, [person.Identity]);

        void Check(string kind, string other, IEnumerable<string> used)
        {
            if (HolderName.Collide(name, other))
                throw new CliException(ExitCodes.Conflict, $"The name '{name}' collides with the {kind} '{other}'. Choose another name.");
            if (used.Intersect(identities, StringComparer.OrdinalIgnoreCase).FirstOrDefault() is { } shared)
                throw new CliException(ExitCodes.Conflict, $"{Identity.Describe(shared)} already identifies the {kind} '{other}'.");
        }
    }

    /// <summary>Returns an ACL entry for each person. A read-only person gets only the read permission.</summary>
    public IEnumerable<Acl> GrantPeople(Permissions ifFull) =>
        People.Select(person => Identity.Grant(person.Identity, person.IsFull ? ifFull : Permissions.Read));
}

internal sealed record RosterRecord(IReadOnlyList<Person>? People, IReadOnlyList<string>? Retired);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RosterRecord))]
internal sealed partial class RosterJson : JsonSerializerContext;
