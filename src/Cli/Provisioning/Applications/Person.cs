using System.Text.Json.Serialization;
using Coordination.Protocol;

namespace Coordination.Cli.Applications;

/// <param name="Application">The application to which the person is confined, or null for access to all.</param>
internal sealed record Person(string Name, string Identity, bool IsFull, string? Application = null)
{
    /// <summary>Whether the person was added with a certificate from another authority.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsExternal { get; init; }

    /// <summary>Whether the tool issues the certificates. The subject counts too, because release 0.3.0 drops <see cref="IsExternal"/>.</summary>
    [JsonIgnore]
    public bool IsIssued => !IsExternal && Identity.Split('~')[0] == Applications.Identity.OfName(Name);

    public string DescribeAccess() =>
        $"{(IsFull ? "full" : "read-only")} access to {(Application is null ? "all applications" : $"the application '{Application}' only")}";

    public bool MayUse(string? application) => Application is null || Application == application;

    public Acl Grant(Permissions ifFull) => Applications.Identity.Grant(Identity, IsFull ? ifFull : Permissions.Read);
}
