using System.Text.Json.Serialization;
using Coordination.Cli.Certificates;
using Coordination.Client;
using Coordination.Protocol;
using Coordination.Recipes;

namespace Coordination.Cli.Applications;

/// <summary>The applications and people of an ensemble. The people and the retired identities are the value of the registry's znode.</summary>
/// <remarks>
/// Release 0.3.0 gives each person in that value access to new applications, and drops unknown properties. Confined people are therefore
/// stored in <see cref="ConfinedPath"/>. The registry lists their identities as retired, so that this release does not issue them again.
/// </remarks>
/// <param name="Retired">The identities of removed applications and people.</param>
internal sealed record Roster(IReadOnlyList<RegisteredApplication> Applications, IReadOnlyList<Person> People, IReadOnlyList<string> Retired)
{
    public static ZnodePath ConfinedPath => CertificateLedger.IssuedPath;

    public IReadOnlyList<Person> Confined => [.. People.Where(static person => person.Application is not null)];

    /// <summary>The retired identities that have not been added again.</summary>
    public IEnumerable<string> Inactive => Retired
        .Except(Applications.SelectMany(static application => application.Identities), StringComparer.Ordinal)
        .Except(People.Select(static person => person.Identity), StringComparer.Ordinal);

    public static async Task<Roster> ReadAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        await client.SyncAsync(ApplicationRegistry.RegistryPath, cancellationToken);
        RosterRecord? record = (await client.TryGetAsync(ApplicationRegistry.RegistryPath, cancellationToken))?.Read(RosterJson.Default.RosterRecord);
        IReadOnlyList<Person> confined = await ReadConfinedAsync(client, cancellationToken);
        Person[] people = [.. record?.People ?? [], .. confined.Select(Person.FromStored)];
        return new(await ApplicationRegistry.ListAsync(client, cancellationToken), people, record?.Retired ?? []);
    }

    /// <summary>Returns the identity that the tool issues certificates for, or null if the application has only identities of its own.</summary>
    public static string? IssuedIdentityOf(RegisteredApplication application) =>
        application.Identities.FirstOrDefault(identity => identity.Split('~')[0] == Identity.OfName(application.Name));

    public ReadOnlyMemory<byte> ToData() => ZnodeData.Json(
        new RosterRecord([.. People.Except(Confined)], Retire(Confined.Select(static person => person.Identity)).Retired),
        RosterJson.Default.RosterRecord);

    public ReadOnlyMemory<byte> ToConfinedData() =>
        ZnodeData.Json(new RosterRecord([.. Confined.Select(static person => person.ToStored())], Retired: null), RosterJson.Default.RosterRecord);

    public Roster Retire(IEnumerable<string> identities) => this with { Retired = [.. Retired.Union(identities, StringComparer.Ordinal)] };

    /// <summary>Describes the consequence of adding these identities, for each that was removed earlier.</summary>
    public IEnumerable<string> DescribeRetired(IEnumerable<string> added) => added.Intersect(Inactive, StringComparer.Ordinal)
        .Select(static identity => $"{Identity.Describe(identity)} was removed earlier. Its old credentials work again, unless they are revoked.");

    public RegisteredApplication RequireApplication(string name) => FindApplication(name)
        ?? throw new CliException(ExitCodes.NotFound, $"The application '{name}' does not exist. Run 'coordination app list' to see the names.");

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

    /// <summary>Returns an ACL entry for each person who may use the application, or all applications if it is null.</summary>
    public IEnumerable<Acl> GrantPeople(Permissions ifFull, string? application = null) =>
        People.Where(person => person.MayUse(application)).Select(person => person.Grant(ifFull));

    /// <summary>Returns the people's entries in the ACL of an application's record, which <c>--app</c> reads.</summary>
    public IEnumerable<Acl> GrantRecord(string application) =>
        People.Where(person => (person.Application ?? application) == application).Select(static person => person.Grant(Permissions.Read));

    /// <summary>Returns the entries of an application and its people in the ACL of its root.</summary>
    public IEnumerable<Acl> GrantRoot(RegisteredApplication application) => application.Identities
        .Select(static identity => Identity.Grant(identity, Permissions.All)).Concat(GrantPeople(Permissions.All, application.Name));

    private static async Task<IReadOnlyList<Person>> ReadConfinedAsync(ICoordinationClient client, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.TryGetAsync(ConfinedPath, cancellationToken))?.Read(RosterJson.Default.RosterRecord)?.People ?? [];
        }
        catch (AccessDeniedException)
        {
            // Such a client can still list the applications. Only the superuser saves a roster.
            return [];
        }
    }
}

/// <summary>The part of an application's record that says who has access.</summary>
internal sealed record RecordedIdentities(IReadOnlyList<string>? Identities);

internal sealed record RosterRecord(IReadOnlyList<Person>? People, IReadOnlyList<string>? Retired);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(RecordedIdentities))]
[JsonSerializable(typeof(RosterRecord))]
internal sealed partial class RosterJson : JsonSerializerContext;
