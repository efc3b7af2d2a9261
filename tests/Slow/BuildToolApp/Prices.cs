using System.ComponentModel.DataAnnotations;

namespace Coordination.BuildToolApp;

/// <summary>Options that are invalid without the stored values.</summary>
public sealed class Prices
{
    [Required]
    public string? Currency { get; set; }
}
