namespace Coordination.Cli.Applications;

/// <summary>The source of the addresses in an application's folder.</summary>
internal enum AddressOrigin
{
    /// <summary>The folder has no record, because an earlier release wrote it.</summary>
    Unrecorded,
    User,
    Tool,
}

/// <summary>The record of who chose an application's addresses.</summary>
/// <param name="Generated">The addresses that the tool last generated, or null if it did not choose them.</param>
internal sealed record AddressRecord(AddressOrigin Origin, string? Generated = null)
{
    /// <summary>Parses the record's file, which is empty if the user chose the addresses. Pass null if there is no file.</summary>
    public static AddressRecord Parse(string? text) => text?.Trim() switch
    {
        null => new(AddressOrigin.Unrecorded),
        "" => new(AddressOrigin.User),
        var generated => new(AddressOrigin.Tool, generated),
    };
}
