using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

/// <param name="Application">The application to which the person is confined, or null for access to all.</param>
internal sealed record Person(string Name, string Identity, bool IsFull, string? Application = null)
{
    /// <summary>Whether the person was added with a certificate from another authority.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsExternal { get; init; }

    /// <summary>The configuration root to which the person is confined within the application, or null.</summary>
    [JsonIgnore]
    public string? ConfigRoot { get; init; }

    /// <summary>Whether the tool issues the certificates. The subject counts too, because release 0.3.0 drops <see cref="IsExternal"/>.</summary>
    [JsonIgnore]
    public bool IsIssued => !IsExternal && Identity.Split('~')[0] == Applications.Identity.OfName(Name);

    public string DescribeAccess() => ConfigRoot is not null
        ? $"access to the configuration {ConfigRoot} of the application '{Application}' only"
        : $"{(IsFull ? "full" : "read-only")} access to {(Application is null ? "all applications" : $"the application '{Application}' only")}";

    /// <summary>Whether the person may use the whole application.</summary>
    public bool MayUse(string? application) => ConfigRoot is null && (Application is null || Application == application);

    /// <summary>
    /// Stores the root in the application's name, as in <c>orders:/config</c>. Release 0.11.0 drops unknown properties, and would then grant
    /// the whole application. It keeps this name, which matches no application.
    /// </summary>
    public Person ToStored() => ConfigRoot is null ? this : this with { Application = $"{Application}:{ConfigRoot}" };

    public static Person FromStored(Person stored) =>
        stored.Application?.Split(':', 2) is [var application, var root] ? stored with { Application = application, ConfigRoot = root } : stored;

    public Acl Grant(Permissions ifFull) => Applications.Identity.Grant(Identity, IsFull ? ifFull : Permissions.Read);
}
